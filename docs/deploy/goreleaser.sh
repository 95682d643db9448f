#!/bin/sh
# Runs GoReleaser with these arguments. If it is not installed, the Go command builds it, which takes minutes once.
set -eu

if command -v goreleaser >/dev/null; then
	exec goreleaser "$@"
fi
GOOS='' GOARCH='' GOFLAGS='' exec go run github.com/goreleaser/goreleaser/v2@v2.11.2 "$@"
