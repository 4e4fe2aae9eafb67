# MySQL 9.6
# shellcheck shell=bash
conda mysql-server=9.6.0
pypi pymysql==1.2.4
