# PHP 8.2, web server with workers
# shellcheck shell=bash
debian 'php8.2-cli=8.2.*'
