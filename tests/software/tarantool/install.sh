# Tarantool 2.6
# shellcheck shell=bash
debian 'tarantool=2.6.0-*'
pypi tarantool==1.3.0 msgpack==1.2.4 pytz==2026.6
