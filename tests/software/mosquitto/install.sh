# Mosquitto 2.0, retained messages
# shellcheck shell=bash
debian 'mosquitto=2.0.11-*'
pypi paho-mqtt==2.2.0
