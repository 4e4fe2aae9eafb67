# rsyslog 8.2302, imfile to omkafka
# shellcheck shell=bash
debian 'rsyslog=8.2302.0-*' 'rsyslog-kafka=8.2302.0-*'
