# memcached 1.6, write-through cache
# shellcheck shell=bash
debian 'memcached=1.6.18-*'
pypi pymemcache==4.0.0
