#!/bin/sh
set -e
mkdir -p /run/app
echo "mode=$MODE home=$HOME" >/run/app/config
echo "starting $1 in $PWD" >/dev/stdout
exec "$@"
