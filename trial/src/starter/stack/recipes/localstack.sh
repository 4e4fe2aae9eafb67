#!/bin/bash
# LocalStack's S3 in place of its image: with its variables, the hooks in /etc/localstack/init, and `awslocal`. As in the
# image, the objects are in memory.
. "${RECIPE_FOLDER:-$(dirname "$0")}/common.sh"

# Later versions need an account. This one needs the Python and the libraries of its time.
install() {
  from_conda python=3.13 pip
  "$installed/bin/python" -m pip install --quiet --root-user-action ignore "localstack-core[base-runtime]==${1:-4.14.0}" \
    'awscli==1.46.*' 'cbor2==5.*' 'pyopenssl==25.*' 'localstack-twisted==25.*'
}
use localstack "$@"

export AWS_EC2_METADATA_DISABLED=true GATEWAY_LISTEN=${GATEWAY_LISTEN:-0.0.0.0:${EDGE_PORT:-4566}}
first=${GATEWAY_LISTEN%%,*}
if [ "$1" = --is-ready ]; then
  exec 3<>"/dev/tcp/127.0.0.1/$2"
  printf 'GET /_localstack/init/ready HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3
  exec grep --quiet '"completed": *true' <&3
fi
case ${0##*/} in
  aws) exec "$installed/bin/python" -m awscli "$@" ;;
  awslocal)
    export AWS_ACCESS_KEY_ID=${AWS_ACCESS_KEY_ID:-test} AWS_SECRET_ACCESS_KEY=${AWS_SECRET_ACCESS_KEY:-test}
    export AWS_DEFAULT_REGION=${AWS_DEFAULT_REGION:-${DEFAULT_REGION:-us-east-1}}
    host=${LOCALSTACK_HOST:-localhost}
    [[ $host = *:* ]] || host+=:${first##*:}
    exec "$installed/bin/python" -m awscli --endpoint-url "${AWS_ENDPOINT_URL:-http://${host/#localhost.localstack.cloud/localhost}}" "$@"
    ;;
esac

mkdir -p ~/etc/localstack
[ ! -d /etc/localstack/init ] || ln -sfn /etc/localstack/init ~/etc/localstack/init
export OVERRIDE_IN_DOCKER=0 SERVICES=s3 FILESYSTEM_ROOT=$HOME DNS_ADDRESS=0 DISABLE_EVENTS=1 SKIP_SSL_CERT_DOWNLOAD=1
exec "$installed/bin/python" -m localstack.runtime.main
