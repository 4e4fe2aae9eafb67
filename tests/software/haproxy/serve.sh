#!/bin/sh
python http_service.py 127.0.0.1 8081 &
python http_service.py 127.0.0.1 8082 &
exec haproxy -db -f haproxy.cfg
