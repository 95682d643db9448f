// Package shell reads lines for sh and bash. It is not part of the stable API.
//
// It is the only user of the parser mvdan.cc/sh. A line that cannot be parsed has no commands and no special syntax, so it
// runs in /bin/sh on any worker, and that shell reports the error.
package shell
