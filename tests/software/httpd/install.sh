# Apache httpd 2.4, event MPM with CGI
# shellcheck shell=bash
debian 'apache2-bin=2.4.*'
