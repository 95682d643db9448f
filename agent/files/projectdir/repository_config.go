package projectdir

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// Any program may store a credential in the configuration of git. So only known sections travel.
var sentSections = []string{
	"branch", "core", "diff", "extensions", "feature", "filter", "index", "log", "merge", "remote", "status", "submodule", "tag", "user", "versionsort",
}

// localKeys name places and programs of this host, or may have a password.
var localKeys = []string{"askpass", "bare", "fsmonitor", "gitproxy", "lfsurl", "lfspushurl", "proxy", "sshcommand", "worktree"}

// copiedFiles makes git accept the index, although the files of a copy have other inodes, owners and change times.
const copiedFiles = "[core]\n\tcheckStat = minimal\n\ttrustctime = false\n"

var (
	sectionHead = text.MustCompile(`^\s*\[\s*([\w-]+)(?:[^\]"]|"(?:[^"\\]|\\.)*")*\]`)
	keyName     = text.MustCompile(`^\s*([\w-]+)`)

	// A token may stand in a query, or in place of the user of HTTP. That of SSH is only a name.
	query       = text.MustCompile(`(://[^\s?"]*)\?[^\s"]*`)
	credentials = text.MustCompile(`(?i)(\bhttps?://)[^/\s]*@|(://)[^/\s:]*:[^/\s]*@`)
)

// configForWorkers returns a configuration of git without credentials and comments.
func configForWorkers(config string) string {
	var sent strings.Builder
	isSentSection := false

	for line := range strings.Lines(strings.NewReplacer("\\\r\n", "", "\\\n", "").Replace(config) + "\n") {
		if head := sectionHead.FindStringSubmatch(line); head != nil {
			isSentSection = slices.Contains(sentSections, strings.ToLower(head[1]))
			if isSentSection {
				sent.WriteString(head[0] + "\n")
			}
			line = line[len(head[0]):]
		}

		key := keyName.FindStringSubmatch(line)
		if isSentSection && key != nil && !slices.Contains(localKeys, strings.ToLower(key[1])) {
			sent.WriteString(line)
		}
	}
	return credentials.ReplaceAllString(query.ReplaceAllString(sent.String(), "$1"), "$1$2") + copiedFiles
}
