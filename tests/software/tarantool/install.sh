# Tarantool 2.6
# shellcheck shell=bash
debian 'tarantool=2.6.0-*'
pypi tarantool==1.2.0 msgpack==1.1.0 pytz==2025.2
