# escape=`
FROM scratch
COPY worker/main.txt `
     shared/names.txt ./
ADD config settings
CMD echo plain
