package gitdir

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// sentSections lists the sections that are sent to workers. Any program may store a credential in
// git's configuration, so unknown sections are not sent.
var sentSections = []string{
	"branch", "core", "diff", "feature", "filter", "index", "log", "merge", "remote", "status", "submodule", "tag", "user", "versionsort",
}

// localKeys lists the keys that are never sent, because they refer to paths or programs on this
// host, or may contain a password.
var localKeys = []string{"askpass", "bare", "fsmonitor", "gitproxy", "lfsurl", "lfspushurl", "proxy", "sshcommand", "worktree"}

// The known repository extensions. localExtensions are not sent, because a copy doesn't need them
// and an older git would reject them.
var (
	sentExtensions  = []string{"objectformat", "partialclone", "preciousobjects", "worktreeconfig"}
	localExtensions = []string{"noop", "noop-v1", "refstorage", "relativeworktrees"}
)

// These patterns find credentials in URLs. A token may appear in the query, or in place of the user
// name of an HTTP URL. The user name of an SSH URL is not secret.
var (
	query       = text.MustCompile(`(://[^\s?"]*)\?[^\s"]*`)
	credentials = text.MustCompile(`(?i)(\bhttps?://)[^/\s]*@|(://)[^/\s:]*:[^/\s]*@`)
)

// ForWorkers returns the settings that are sent to workers with a project, with credentials
// removed.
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
	if version, _ := strconv.Atoi(c.Get("core.repositoryformatversion")); version == 0 { // git also ignores unknown extensions in this format
		return ""
	}

	for _, s := range c {
		if s.Section == "extensions" && !slices.Contains(sentExtensions, s.Key) && !slices.Contains(localExtensions, s.Key) {
			return s.Key
		}
	}
	return ""
}

// HasReferencesInFiles reports whether the repository stores its references in files rather than in
// a reftable.
func (c Config) HasReferencesInFiles() bool {
	storage := c.Get("extensions.refstorage")
	return storage == "" || storage == "files"
}

// returnedSettings lists the settings that are accepted from a worker, none of which can run a
// program. Promisor remotes are excluded, because git status would fetch from them.
var returnedSettings = []string{
	"core.repositoryformatversion", "core.autocrlf", "core.eol", "core.logallrefupdates", "advice.detachedhead",
	"remote.url", "remote.fetch", "remote.tagopt", "branch.remote", "branch.merge", "user.name", "user.email",
}

// remoteHelper matches a remote address that runs a program, such as ext::COMMAND, or that looks
// like an option.
var remoteHelper = text.MustCompile(`^\s*(-|[\w+.-]*::)`)

// ForSubmitter returns the configuration to write on this host for a repository that was downloaded
// from a worker. It keeps only the settings of c that are known to be safe.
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
