# lighttpd 1.4 with CGI
# shellcheck shell=bash
debian 'lighttpd=1.4.69-*'
