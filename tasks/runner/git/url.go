package git

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks/internal/giturl"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	maxURLBytes = 2048
	schemeFile  = "file"
)

var (
	userRepo  = text.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*/[A-Za-z0-9_.-]+$`)
	scpLike   = text.MustCompile(`^(?:[A-Za-z0-9_][A-Za-z0-9._-]*@)?([A-Za-z0-9][A-Za-z0-9._-]+):([^:].*)$`)
	userName  = text.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]*$`)
	abbrevID  = text.MustCompile(`^[0-9a-f]{4}[0-9a-f]*$`) // a commit id, abbreviated or complete
	notInName = text.MustCompile(`[^A-Za-z0-9._-]+`)
)

// URL returns the URL to clone for s, which is one of these:
//
//   - USER/REPO, a repository of GitHub,
//   - a URL of scheme https, http, ssh, git or file,
//   - HOST:PATH as for scp,
//   - an absolute path.
//
// Git does not interpret the result as an option or a helper program. A password is an error,
// because everyone who sees the task would see it.
func URL(s string) (string, error) {
	if userRepo.MatchString(s) && !strings.HasSuffix(s, "/.") && !strings.HasSuffix(s, "/..") {
		s = "https://github.com/" + s
	}
	if _, _, err := parse(s); err != nil {
		return "", fmt.Errorf("repository %s: %w", quote(s), err)
	}
	return s, nil
}

// quote quotes s for an error text, and shortens it.
func quote(s string) string {
	q := strconv.Quote(s[:min(len(s), 200)])
	if len(q) > 250 {
		q = strings.ToValidUTF8(q[:250], "") + `…"`
	}
	return q
}

// parse checks a URL. It returns the protocol that git uses for it, and the host, which is empty
// for a file.
func parse(s string) (scheme, host string, err error) {
	switch {
	case s == "":
		err = errors.New("is missing: expected a URL or USER/REPO")
	case len(s) > maxURLBytes:
		err = fmt.Errorf("is too long: %d bytes, and the limit is %d", len(s), maxURLBytes)
	case !utf8.ValidString(s) || strings.ContainsFunc(s, isControl):
		err = errors.New("contains control characters or isn't UTF-8")
	case s[0] == '-':
		err = errors.New("can't start with -")
	case filepath.IsAbs(s):
		return schemeFile, "", nil
	case strings.Contains(s, "://"):
		return parseURL(s)
	default:
		if host, ok := scpHost(s); ok {
			return "ssh", host, nil
		}
		err = errors.New("expected USER/REPO, HOST:PATH, an absolute path, or an https, http, ssh, git or file URL")
	}
	return "", "", err
}

// scpHost returns the host of [USER@]HOST:PATH. It rejects a path that the remote git could read as an option.
func scpHost(s string) (host string, ok bool) {
	m := scpLike.FindStringSubmatch(s)
	if m == nil {
		return "", false
	}

	repoPath := m[2]
	return m[1], !strings.HasPrefix(repoPath, "-")
}

func isControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Zl, r) }

// safeHost reports whether neither ssh nor a shell can interpret a host as something else.
func safeHost(host string) bool {
	isSpecial := func(r rune) bool { return r <= ' ' || strings.ContainsRune(`"'\`+"`$;&|<>", r) }
	return !strings.HasPrefix(host, "-") && !strings.ContainsFunc(host, isSpecial)
}

// parseURL checks a URL of the form SCHEME://…, and returns its scheme and host.
func parseURL(s string) (scheme, host string, err error) {
	u, err := url.Parse(s)
	if err != nil {
		return "", "", errors.Unwrap(err) // the url.Error would repeat the whole URL
	}

	host = u.Hostname()
	file := u.Scheme == schemeFile

	switch {
	case !strings.HasPrefix(s, u.Scheme+":"): // url.Parse converts the scheme to lower case
		err = errors.New("has an uppercase scheme, which git doesn't accept")
	case !file && !slices.Contains([]string{"https", "http", "ssh", "git"}, u.Scheme):
		err = fmt.Errorf("has the unsupported scheme %.20q: expected https, http, ssh, git or file", u.Scheme)
	case file && (host != "" || !path.IsAbs(u.Path)):
		err = errors.New("expected an absolute path after file://")
	case !file && host == "":
		err = errors.New("has no host")
	case !file && !safeHost(host):
		err = errors.New("has an invalid host")
	case giturl.HasCredentials(s):
		err = giturl.ErrCredentials
	case u.User != nil && !userName.MatchString(u.User.Username()):
		err = errors.New("has an invalid user name")
	case strings.Trim(u.Path, "/") == "":
		err = errors.New("has no path to a repository")
	}
	return u.Scheme, host, err
}

// maxRefBytes bounds a ref: git stores it as a file, whose path must not be too long.
const maxRefBytes = 4000

// checkRef returns an error if ref cannot be the name of a branch, tag or commit, by the rules of
// git check-ref-format. An empty ref stands for the HEAD of the repository.
func checkRef(ref string) error {
	if ref == "" || validRef(ref) {
		return nil
	}
	return fmt.Errorf("invalid ref %s: expected a branch, tag or commit; hint: see the naming rules with: git help check-ref-format", quote(ref))
}

// validRef reports whether git allows a name.
func validRef(ref string) bool {
	switch {
	case len(ref) > maxRefBytes, ref == "@":
		return false
	case strings.HasPrefix(ref, "-"), strings.HasSuffix(ref, "."):
		return false
	case strings.Contains(ref, ".."), strings.Contains(ref, "@{"):
		return false
	case strings.ContainsAny(ref, " ~^:?*[\\\x7f"), strings.ContainsFunc(ref, func(r rune) bool { return r < ' ' }):
		return false
	}

	for part := range strings.SplitSeq(ref, "/") {
		if part == "" || strings.HasPrefix(part, ".") || strings.HasSuffix(part, ".lock") {
			return false
		}
	}
	return true
}

// The lengths of a complete commit id.
const (
	sha1Digits   = 40
	sha256Digits = 64
)

// fullID reports whether ref is a complete commit id.
func fullID(ref string) bool {
	return (len(ref) == sha1Digits || len(ref) == sha256Digits) && abbrevID.MatchString(ref)
}

// repoName returns the name of a directory for a clone of the repository.
func repoName(s string) string {
	s = strings.TrimSuffix(strings.TrimRight(filepath.ToSlash(s), "/"), ".git")
	s = s[strings.LastIndexAny(s, "/:")+1:]
	s = strings.Trim(notInName.ReplaceAllString(s, "-"), ".-")
	if s == "" || len(s) > 100 {
		return "repo"
	}
	return s
}
