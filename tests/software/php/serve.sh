#!/bin/sh
PHP_CLI_SERVER_WORKERS=3 exec php8.2 -n -q -d display_errors=0 -d log_errors=1 -S "$LISTEN:8080" shop.php
