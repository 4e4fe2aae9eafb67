#!/bin/sh
exec pypy3 http_service.py "$LISTEN" 8080
