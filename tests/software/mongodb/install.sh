# MongoDB 8.3
# shellcheck shell=bash
conda mongodb=8.3.7
pypi pymongo==4.21.0
