package gitdir

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// Any program may store a credential in the configuration of git. So only known sections travel.
var sentSections = []string{
	"branch", "core", "diff", "feature", "filter", "index", "log", "merge", "remote", "status", "submodule", "tag", "user", "versionsort",
}

// localKeys name places and programs of this host, or may have a password.
var localKeys = []string{"askpass", "bare", "fsmonitor", "gitproxy", "lfsurl", "lfspushurl", "proxy", "sshcommand", "worktree"}

// These are the known extensions. A copy does not need the local ones, which an older git would reject.
var (
	sentExtensions  = []string{"objectformat", "partialclone", "preciousobjects", "worktreeconfig"}
	localExtensions = []string{"noop", "noop-v1", "refstorage", "relativeworktrees"}
)

// A token may stand in a query, or in place of the user of HTTP. That of SSH is only a name.
var (
	query       = text.MustCompile(`(://[^\s?"]*)\?[^\s"]*`)
	credentials = text.MustCompile(`(?i)(\bhttps?://)[^/\s]*@|(://)[^/\s:]*:[^/\s]*@`)
)

// ForWorkers returns the settings that travel with a project, without credentials.
func (c Config) ForWorkers() (sent Config) {
	withoutCredentials := func(s string) string { return credentials.ReplaceAllString(query.ReplaceAllString(s, "$1"), "$1$2") }

	for _, s := range c {
		isSent := slices.Contains(sentSections, s.Section) && !slices.Contains(localKeys, s.Key)
		if s.Section == "extensions" {
			isSent = slices.Contains(sentExtensions, s.Key)
		}

		if isSent {
			s.Subsection = withoutCredentials(s.Subsection)
			s.Value = withoutCredentials(s.Value)
			sent = append(sent, s)
		}
	}

	// Git then accepts the index, although the files of a copy have other inodes, owners and change times.
	return sent.With("core.checkstat", "minimal").With("core.trustctime", "false")
}

// UnknownExtension returns an extension that may change the meaning of the files of a repository, or "".
func (c Config) UnknownExtension() string {
	if version, _ := strconv.Atoi(c.Get("core.repositoryformatversion")); version == 0 { // git ignores unknown ones too
		return ""
	}

	for _, s := range c {
		if s.Section == "extensions" && !slices.Contains(sentExtensions, s.Key) && !slices.Contains(localExtensions, s.Key) {
			return s.Key
		}
	}
	return ""
}

// HasReferencesInFiles is false for a reftable.
func (c Config) HasReferencesInFiles() bool {
	storage := c.Get("extensions.refstorage")
	return storage == "" || storage == "files"
}

// returnedSettings name no program. A promisor is not among them, because git status would fetch from it.
var returnedSettings = []string{
	"core.repositoryformatversion", "core.autocrlf", "core.eol", "core.logallrefupdates", "advice.detachedhead",
	"remote.url", "remote.fetch", "remote.tagopt", "branch.remote", "branch.merge", "user.name", "user.email",
}

// remoteHelper matches an address that names a program, such as ext::COMMAND, or that looks like an option.
var remoteHelper = text.MustCompile(`^\s*(-|[\w+.-]*::)`)

// ForSubmitter returns the configuration that a repository from a worker gets on this host.
func (c Config) ForSubmitter() Config {
	own := Config{}.With("core.bare", "false").With("core.filemode", strconv.FormatBool(runtime.GOOS != "windows"))

	for _, s := range c {
		isAllowed := slices.Contains(returnedSettings, s.Name())
		switch s.Name() {
		case "extensions.objectformat":
			isAllowed = s.Value == "sha256"
		case "extensions.refstorage":
			isAllowed = s.Value == "reftable"
		case "remote.url", "branch.remote":
			isAllowed = !remoteHelper.MatchString(s.Value)
		}

		if isAllowed && !strings.ContainsFunc(s.Subsection+s.Value, unicode.IsControl) {
			own = append(own, s)
		}
	}
	return own
}
