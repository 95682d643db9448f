# shellcheck shell=bash
# The build setting of all scripts, which is that of a release. With any other one, Go compiles each package again.
# With -trimpath, the keys of Go's cache lack the path of the checkout, so all clones share their compiled packages.
# The tag integration adds the scenario tests. Only test files have it, so it changes nothing in the product.
export CGO_ENABLED=0

if command -v go >/dev/null; then
  GOFLAGS=$(go env GOFLAGS)
  [[ " $GOFLAGS " == *" -trimpath "* ]] || GOFLAGS="${GOFLAGS:+$GOFLAGS }-trimpath"
  [[ " $GOFLAGS " == *" -tags=integration "* ]] || GOFLAGS="$GOFLAGS -tags=integration"
  export GOFLAGS
fi

# untagged COMMAND... runs a command without the tag, as a user would type it.
untagged() { GOFLAGS=${GOFLAGS//-tags=integration/} "$@"; }

# tagged_packages prints the packages that have tests behind the tag.
tagged_packages() {
  grep -rl --include='*_test.go' '^//go:build integration' agent command docs membership tasks test | sed 's|^|./|; s|/[^/]*$||' | sort -u
}
