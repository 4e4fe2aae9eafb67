FROM python:3.11
WORKDIR /app
COPY . .
RUN pip install --requirement requirements.txt
