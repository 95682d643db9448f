package secret

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	maxFileBytes = 16 << 10
	maxLines     = 16 // secrets in one file

	// Grace is how long a replaced secret is still accepted, so that a node that was off during the
	// change finds its pool again.
	Grace = 24 * time.Hour
)

// Entry is a line of a secret file.
type Entry struct {
	Secret *Secret
	Until  time.Time // when it expires; zero for the current one
}

func (e Entry) expired(now time.Time) bool { return !e.Until.IsZero() && now.After(e.Until) }

// Chain lists the secrets in a secret file: first the current one, then the secrets that it
// replaced, newest first.
type Chain []Entry

// Current returns the current secret.
func (c Chain) Current() *Secret { return c[0].Secret }

// Has reports whether s is in the chain, as the current secret or a replaced one.
func (c Chain) Has(s *Secret) bool { return c.index(s) >= 0 }

func (c Chain) index(s *Secret) int {
	return slices.IndexFunc(c, func(e Entry) bool { return e.Secret.cluster == s.cluster })
}

// Rotate returns a chain with a newly generated current secret. The old secret remains accepted
// until now plus grace, so that nodes that have only the old secret can fetch the new one. With a
// grace of 0, these nodes are locked out until somebody gives them the new file. A worker token
// can't be rotated.
func (c Chain) Rotate(now time.Time, grace time.Duration) (Chain, error) {
	if !c.Current().Full() {
		return nil, errors.New("a worker token can't be rotated; hint: run this on a host that has the full secret")
	}

	next := Chain{{Secret: New()}, {Secret: c[0].Secret, Until: now.Add(grace)}}
	for _, e := range c[1:] {
		if grace == 0 && e.Until.After(now) {
			e.Until = now
		}
		next = append(next, e)
	}
	return next[:min(len(next), maxLines)], nil
}

// Merge combines the chain with another node's chain d, which must be trusted. All nodes that merge
// the same chains get the same result:
//
//   - If one chain has replaced the other's current secret, it is newer, and its current secret
//     wins.
//   - If both have the same current secret, the replaced secrets of both remain accepted.
//   - If two hosts replaced the same secret at the same time, the new secret with the smaller
//     public id wins. The other new secret is accepted until the secret that both replaced expires.
//   - If the chains have no secret in common, they are unrelated, and c is returned unchanged.
//
// If the chains disagree on when a replaced secret expires, the earlier time applies.
func (c Chain) Merge(d Chain) Chain {
	common := slices.IndexFunc(c, func(e Entry) bool { return d.Has(e.Secret) })
	if common < 0 {
		return c
	}

	newer, older := c, d
	same := c.Current().cluster == d.Current().cluster
	follows := c.Has(d.Current()) || d.Has(c.Current())
	replacedByD := d.Has(c.Current()) && !same
	losesTie := !follows && bytes.Compare(d.Current().cluster[:], c.Current().cluster[:]) < 0
	if replacedByD || losesTie {
		newer, older = d, c
	}

	merged := slices.Clone(newer)
	for _, e := range older {
		i := merged.index(e.Secret)
		switch {
		case i < 0 && (same || !follows):
			merged = append(merged, e)
		case i > 0 && !e.Until.IsZero() && e.Until.Before(merged[i].Until):
			merged[i].Until = e.Until
		}
	}

	end := merged[merged.index(c[common].Secret)].Until
	for i := range merged[1:] {
		if e := &merged[1+i]; e.Until.IsZero() { // of two competing new secrets, this one lost
			e.Until = end
		}
	}

	slices.SortStableFunc(merged[1:], func(a, b Entry) int { return b.Until.Compare(a.Until) })
	return merged[:min(len(merged), maxLines)]
}

// Reload combines the chain with d, which was read from this node's own secret file. It merges them
// as Merge does. In addition, if the file still has the same current secret, any secret that was
// deleted from the file is no longer accepted.
func (c Chain) Reload(d Chain) Chain {
	merged := c.Merge(d)
	if c.Current().cluster != d.Current().cluster {
		return merged
	}
	return slices.DeleteFunc(merged, func(e Entry) bool { return !d.Has(e.Secret) })
}

// Equal reports whether two chains have the same text.
func (c Chain) Equal(d Chain) bool { return bytes.Equal(c.Text(), d.Text()) }

// Tokens returns a copy of the chain in which each secret is replaced by its worker token.
func (c Chain) Tokens() Chain {
	t := make(Chain, len(c))
	for i, e := range c {
		t[i] = Entry{e.Secret.Token(), e.Until}
	}
	return t
}

// Text returns the contents of a secret file.
func (c Chain) Text() []byte {
	var b bytes.Buffer
	for _, e := range c {
		b.WriteString(e.Secret.Text())
		if !e.Until.IsZero() {
			b.WriteString(" until " + e.Until.UTC().Format(time.RFC3339))
		}
		b.WriteByte('\n')
	}
	return b.Bytes()
}

// ParseChain reads the contents of a secret file. It ignores empty lines and those that begin with
// #.
func ParseChain(b []byte) (Chain, error) {
	if len(b) > maxFileBytes {
		return nil, fmt.Errorf("not a secret: it's longer than the limit of %d bytes", maxFileBytes)
	}

	var c Chain
	n := 0
	for line := range strings.Lines(string(b)) {
		n++
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}

		text, until, replaced := strings.Cut(line, " until ")
		s, err := Parse(text)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}

		e := Entry{Secret: s}
		switch {
		case replaced && len(c) == 0:
			return nil, fmt.Errorf("line %d: the first secret is the current one, and can't expire; hint: remove the text after it", n)
		case replaced:
			if e.Until, err = time.Parse(time.RFC3339, strings.TrimSpace(until)); err != nil {
				return nil, fmt.Errorf(`line %d: invalid time after "until": expected RFC 3339, as in 2026-11-25T09:00:00Z`, n)
			}
		case len(c) > 0:
			return nil, fmt.Errorf("line %d: an older secret needs an expiry time, as in: sck1-… until 2026-11-25T09:00:00Z", n)
		}

		if len(c) == maxLines {
			return nil, fmt.Errorf("line %d: more than %d secrets", n, maxLines)
		}
		c = append(c, e)
	}

	if len(c) == 0 {
		return nil, errEmpty
	}
	return c, nil
}

var errEmpty = errors.New("the secret is empty")

// Load reads a secret file. It rejects a file that other users can access, but allows read access
// for the group if the file looks like a secret that an orchestrator has mounted.
func Load(path string) (Chain, error) {
	c, err := load(path)
	if errors.Is(err, errEmpty) {
		return nil, fmt.Errorf("secret file %s: %w; hint: remove the file, then create a secret with: scagent secret new -secret-file %s", path, err, tasks.QuoteWord(path))
	}
	if err != nil {
		return nil, fmt.Errorf("secret file %s: %w", path, home.Cause(err))
	}
	return c, nil
}

func load(path string) (Chain, error) {
	b, fi, err := home.ReadFile(path, maxFileBytes+1)
	if err != nil {
		return nil, err
	}
	if err := checkAccess(path, fi); err != nil {
		return nil, err
	}

	if b, err = text.Decode(b); err != nil {
		return nil, fmt.Errorf("not a secret: %w", err)
	}
	return ParseChain(b)
}

// checkAccess returns an error for a file that other users can read or write, or that belongs to
// another user. It accepts a mounted secret (see isMounted), and any owner if the owner or this
// process is root. On systems without owners, the access lists of the directory protect the file.
func checkAccess(path string, fi fs.FileInfo) error {
	uid, gid, ok := home.FileOwner(fi)
	self := os.Geteuid()
	perm := fi.Mode().Perm()

	switch {
	case !ok:
		return nil
	case perm&0o077 != 0 && !isMounted(perm, uid, gid):
		return fmt.Errorf("other users can access it (mode %04o); hint: fix that with: chmod 600 %s", perm, tasks.QuoteWord(path))
	case uid != self && uid != 0 && self != 0:
		return errors.New("it belongs to another user")
	}
	return nil
}

// isMounted reports whether a group-readable file looks like a secret that an orchestrator has
// mounted for this process. The process must be in the file's group, and the file must either
// belong to another user or be read-only.
func isMounted(perm fs.FileMode, uid, gid int) bool {
	if perm&0o037 != 0 || perm&0o200 != 0 && uid == os.Geteuid() {
		return false
	}
	return home.InGroup(gid)
}

// Save replaces a secret file atomically, and creates its directory if necessary. Only the owner
// can read the file. An existing file keeps its owner.
func (c Chain) Save(path string) error {
	if err := home.RewriteFile(path, c.Text(), 0o600); err != nil {
		return fmt.Errorf("secret file: %w", err)
	}
	return nil
}
