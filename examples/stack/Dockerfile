FROM python:3.15
WORKDIR /app
COPY . .
RUN pip install --requirement requirements.txt
