package inherit

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// A variable that is wrongly withheld costs the user a flag, and a note says which. One that is
// wrongly sent can't be taken back. So these rules withhold a variable if in doubt.

const (
	// maxValueBytes is the size above which a value is withheld, because it may be a whole file.
	maxValueBytes = 4 << 10

	// minKeyLength is the length of the shortest generated keys.
	minKeyLength = 16

	// minSearchedLength is the length below which a credential may occur in other values by chance.
	minSearchedLength = 6
)

var (
	// credentialName accepts MAX_TOKENS, TOKENIZER and AUTHOR, but not PGPASSWORD, APIKEY or SSHPASS.
	credentialName = text.MustCompile(`(?i)SECRET|PASSW|PASSPHRASE|CREDENTIAL|SESSION|API_?KEY|(TOKEN|KEY|PASS)([^A-Z]|$)|HEADERS$` +
		`|(^|[^A-Z])(PWD?|PAT|AUTH|AUTHORIZATION|BEARER|JWT|COOKIE|CREDS?|DSN|WEBHOOK|PRIVATE)([^A-Z]|$)`)

	// keyOfData matches keys that select data. But Azure has secrets such as COSMOS_PRIMARY_KEY, so it
	// applies only to short values.
	keyOfData = text.MustCompile(`(?i)(^|[^A-Z])((SORT|PRIMARY|FOREIGN|UNIQUE|PARTITION|SHARD|RANGE|ROW|INDEX|GROUP|JOIN|MERGE|LOOKUP|CACHE|LABEL|METRIC)_?KEY` +
		`|KEY_(COL(UMN)?S?|FIELDS?|NAME|PREFIX|SIZE|LENGTH|TYPE))([^A-Z]|$)`)

	credentialInValue = text.MustCompile(`(?i)://[^/\s]+@|^[\w.-]+[:/][^\s@/]+@(tcp\(|[\w.-]+[:/])` + // a login in a URL, or in a DSN without a scheme
		`|(passw(or)?d|passphrase|pwd|secret|token|key|sig(nature)?)=|\b(pass|auth)=` + // a parameter
		`|(password|passwd|secret|token|api.?key|auth(orization)?|cookie)["']?\s*:\s*\S` + // JSON, YAML or a header
		`|(^|\s)--?([\w-]*(password|secret|token|api-?key))\s+\S|(^|\s)(-u|--user)[ =]?[^\s:]+:\S` + // an option
		`|\bBearer\s+\S|PRIVATE KEY` +
		`|://.*` + uuid) // such a URL is usually its own key, as for a monitor or a webhook

	// knownKey matches the prefixes that services give their keys.
	knownKey = text.MustCompile(`\b(gh[opsur]_|github_pat_|glpat-|sk-|[sr]k_(live|test)_|xox[a-z]-|hf_|npm_|pypi-|AKIA|ASIA|AIza|eyJ)[\w-]{16,}`)

	// identifier matches what looks generated, but is public: a UUID, a commit's hash, a digest and a
	// path in Nix's store.
	identifier = text.MustCompile(`(?i:\b` + uuid + `\b)|\b[0-9a-f]{40}\b|\bsha256:[0-9a-f]{64}\b|/nix/store/[0-9a-z]{32}`)

	// hashName matches the names under which 64 hexadecimal digits are a hash rather than a key.
	hashName  = text.MustCompile(`(?i)SHA|COMMIT|HASH|DIGEST|REV(ISION)?$|CHECKSUM`)
	sha256Hex = text.MustCompile(`\b[0-9a-f]{64}\b`)

	hexadecimal  = text.MustCompile(`[0-9a-fA-F]{24,}`)
	alphanumeric = text.MustCompile(`[A-Za-z0-9]{16,}`)
	base64Word   = text.MustCompile(`[A-Za-z0-9+/_-]{22,}`)
)

const uuid = `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`

// Credentials returns the sorted names of the variables that may contain a credential. It omits
// those that describe the host.
func (s *Shell) Credentials() (found []string) {
	var values, others []string
	for _, name := range slices.Sorted(maps.Keys(s.env)) {
		switch value := s.env[name]; {
		case s.describesHost(name) && !strings.HasPrefix(name, "SCAGENT_"):
			if isToken := s.hasKey(name, value) && credentialName.MatchString(name); isToken {
				values = append(values, value)
			}
		case s.isCredential(name, value):
			found = append(found, name)
			values = append(values, value)
		default:
			others = append(others, name)
		}
	}

	// A variable may have been built from a credential, as in FLAGS="-p $PASSWORD".
	values = slices.DeleteFunc(values, func(value string) bool { return len(value) < minSearchedLength })
	for _, name := range others {
		if slices.ContainsFunc(values, func(value string) bool { return strings.Contains(s.env[name], value) }) {
			found = append(found, name)
		}
	}

	slices.Sort(found)
	return found
}

func (s *Shell) isCredential(name, value string) bool {
	if len(value) < minKeyLength {
		name = keyOfData.ReplaceAllString(name, "_")
	}
	return value != "" && (credentialName.MatchString(name) || credentialInValue.MatchString(value) || s.hasKey(name, value))
}

// hasKey reports whether a value contains something that looks like a generated key.
func (s *Shell) hasKey(name, value string) bool {
	if knownKey.MatchString(value) {
		return true
	}

	// A temporary project has a random name too.
	for _, dir := range slices.Concat(s.project, s.own) {
		value = strings.ReplaceAll(value, dir, " ")
	}
	value = identifier.ReplaceAllString(value, " ")
	if hashName.MatchString(name) {
		value = sha256Hex.ReplaceAllString(value, " ")
	}

	hasLetter := func(word string) bool { return strings.ContainsFunc(word, unicode.IsLetter) }
	isRandomBase64 := func(word string) bool { return !isOneCase(word) && isRandom(word) }
	return slices.ContainsFunc(hexadecimal.FindAllString(value, -1), hasLetter) ||
		slices.ContainsFunc(alphanumeric.FindAllString(value, -1), isRandom) ||
		slices.ContainsFunc(base64Word.FindAllString(value, -1), isRandomBase64)
}

// isRandom reports whether a word changes between capitals, small letters and digits more often than
// names do. In a random key that happens after about 44 % of the characters. The step from a capital
// to a small letter doesn't count, so CamelCase has under 20 %.
func isRandom(word string) bool {
	changes := 0
	for i := 1; i < len(word); i++ {
		from, to := classOf(word[i-1]), classOf(word[i])
		if from != to && from != 0 && to != 0 && (from != 'A' || to != 'a') {
			changes++
		}
	}
	if isOneCase(word) && len(word) >= 24 {
		return changes >= 4 // base32 has few digits
	}
	return 4*changes >= len(word)
}

func isOneCase(word string) bool {
	return strings.ToUpper(word) == word || strings.ToLower(word) == word
}

// classOf returns 'A', 'a' or '0' for a letter or digit, and otherwise 0.
func classOf(c byte) byte {
	switch r := rune(c); {
	case unicode.IsUpper(r):
		return 'A'
	case unicode.IsLower(r):
		return 'a'
	case unicode.IsDigit(r):
		return '0'
	}
	return 0
}
