package invite

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	shortChars = 12 // of base32, or 60 random bits
	groupChars = 4

	// MaxShortValidity is how long an invitation with a short code may be valid. Anybody can fetch its
	// envelope and guess the code offline, which must not succeed before it expires.
	MaxShortValidity = 24 * time.Hour

	// An envelope is envelopeVersion, a random salt, a nonce, and the text of a Code, encrypted with
	// AES-256-GCM. The key is PBKDF2-HMAC-SHA256 of the short code, in lower case and without dashes.
	// The number of rounds isn't part of the envelope, so that a forged one can't choose it.
	envelopeVersion  = 1
	saltBytes        = 16
	maxEnvelopeBytes = 2 << 10
)

// rounds is the number of rounds of PBKDF2, which take about 80 ms. Only tests change it.
var rounds = 1 << 18

// ShortCode is the password of an envelope, which contains a Code. It is short enough to type.
type ShortCode struct{ chars string }

// NewShortCode returns a random code.
func NewShortCode() ShortCode { return ShortCode{strings.ToLower(rand.Text()[:shortChars])} }

// Text returns the code as users see it, such as k7mq-2xvd-5rtw.
func (s ShortCode) Text() string {
	return s.chars[:groupChars] + "-" + s.chars[groupChars:2*groupChars] + "-" + s.chars[2*groupChars:]
}

// String hides the code, so that it is never logged by accident.
func (ShortCode) String() string { return "a short code" }

// asTyped removes separators, and replaces the digits that base32 lacks by the letters that they
// resemble.
var asTyped = strings.NewReplacer("-", "", " ", "", "0", "o", "1", "l", "8", "b", "9", "g")

// ParseShort parses a short code. Case, dashes and spaces don't matter. Its errors don't quote the
// text.
func ParseShort(text string) (ShortCode, error) {
	chars := asTyped.Replace(strings.ToLower(strings.TrimSpace(text)))
	if len(chars) != shortChars || strings.Trim(chars, "abcdefghijklmnopqrstuvwxyz234567") != "" {
		return ShortCode{}, fmt.Errorf(`invalid code: expected %d letters and digits, or a long invitation; hint: get one with "scagent invite" on a host in the pool`, shortChars)
	}
	return ShortCode{chars}, nil
}

var shortCodeAsShown = text.MustCompile(`^(?i)[a-z2-7]{4}-[a-z2-7]{4}-[a-z2-7]{4}$`)

// CheckNotCodes returns an error if an address to join looks like a short code, because looking it up
// would show the code to the name servers.
func CheckNotCodes(addrs []string) error {
	if slices.ContainsFunc(addrs, shortCodeAsShown.MatchString) {
		return errors.New("that address looks like a code; hint: put -code before a code; hint: if it's a host's name, add the port, as in NAME:44201")
	}
	return nil
}

// Seal returns an envelope that contains c, and that only this short code opens.
func (s ShortCode) Seal(c *Code) ([]byte, error) {
	header := make([]byte, 1+saltBytes)
	header[0] = envelopeVersion
	rand.Read(header[1:])

	aead, err := s.cipher(header[1:])
	if err != nil {
		return nil, err
	}
	return append(header, aead.Seal(nil, nil, []byte(c.Text()), header)...), nil
}

var errEnvelope = errors.New("not an envelope")

// Open returns the Code in an envelope, or an error if the envelope is malformed or belongs to
// another short code.
func (s ShortCode) Open(envelope []byte) (*Code, error) {
	if len(envelope) <= 1+saltBytes || len(envelope) > maxEnvelopeBytes || envelope[0] != envelopeVersion {
		return nil, errEnvelope
	}
	header, sealed := envelope[:1+saltBytes], envelope[1+saltBytes:]

	aead, err := s.cipher(header[1:])
	if err != nil {
		return nil, err
	}
	text, err := aead.Open(nil, nil, sealed, header)
	if err != nil {
		return nil, err
	}
	return Parse(string(text))
}

func (s ShortCode) cipher(salt []byte) (cipher.AEAD, error) {
	key, err := pbkdf2.Key(sha256.New, s.chars, salt, rounds, 32)
	if err != nil {
		return nil, err
	}

	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// Typed is a code as a user has entered it: either a long invitation, or a short code with the hosts
// to ask for its envelope.
type Typed struct {
	Long  *Code // nil for a short code
	Short ShortCode
	Hosts []string // in the forms of -join
}

// ParseTyped parses a long invitation or a short code. Either may be followed by "@" and
// addresses, separated by commas. Its errors don't quote the code.
func ParseTyped(text string) (t Typed, err error) {
	if IsCode(strings.TrimSpace(text)) {
		if parts := strings.SplitN(strings.TrimSpace(text), "@", 3); len(parts) == 3 { // it has one "@" itself
			text = parts[0] + "@" + parts[1]
			t.Hosts = strings.Split(parts[2], ",")
		}
		t.Long, err = Parse(text)
		return t, err
	}

	short, hosts, hasHosts := strings.Cut(text, "@")
	if hasHosts {
		t.Hosts = strings.Split(strings.TrimSpace(hosts), ",")
	}
	t.Short, err = ParseShort(short)
	return t, err
}
