package agent

import (
	"runtime/debug"
	"strings"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const modulePath = "github.com/scagent/scagent"

// unstampedVersion is the version to report if the Go command recorded none, as in a build from a
// git worktree or a copy of the source. Release builds set it with the linker; see
// .goreleaser.yaml.
var unstampedVersion = "devel"

// Version returns the version of the scagent module in the running program, as recorded by the Go
// command. If none was recorded, the default is "devel". The result can have any length.
func Version() string {
	if bi, ok := debug.ReadBuildInfo(); ok {
		if bi.Main.Path == modulePath && bi.Main.Version != "" && bi.Main.Version != "(devel)" {
			return bi.Main.Version
		}
		for _, d := range bi.Deps {
			if d.Path == modulePath {
				return d.Version
			}
		}
	}
	return unstampedVersion
}

// pseudoVersion matches the time and the hash of the commit in a Go pseudo-version.
var pseudoVersion = text.MustCompile(`\d{14}-([0-9a-f]{12})`)

// gossipVersion shortens a version for gossip. The limit cannot grow, because released nodes reject
// longer versions. It first removes the time of the commit from a pseudo-version. If the version is
// still too long, it removes the middle, because the hash of the commit is at the end.
func gossipVersion(v string) string {
	const (
		limit = membership.MaxVersionBytes
		cut   = "~"
		tail  = len("0123456789ab+dirty")
	)

	if len(v) <= limit {
		return v
	}

	v = pseudoVersion.ReplaceAllString(v, "$1")
	if len(v) <= limit {
		return v
	}
	return strings.ToValidUTF8(v[:limit-tail-len(cut)], "") + cut + strings.ToValidUTF8(v[len(v)-tail:], "")
}
