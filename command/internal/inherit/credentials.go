package inherit

import (
	"maps"
	"path/filepath"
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

	// minPasswordLetters is how many letters and digits such a key has besides its symbols.
	minPasswordLetters = 10
	// minSearchedLength is the length below which a credential may occur in other values by chance.
	minSearchedLength = 6
)

// These patterns apply to a name in the form that wordsOf returns.
var (
	// credentialName accepts TOKENIZER and AUTHOR, but not PGPASSWORD, APIKEY or SSHPASS.
	credentialName = text.MustCompile(`SECRET|PASSW|PASSPHRASE|PASSCODE|CREDENTIAL|SESSION|MNEMONIC|API ?KEY` +
		`|(TOKEN|KEY|PASS|PWD?|PSWD?|AUTH|COOKIE|HEADER)S?\b` +
		`|\b(PAT|PIN|OTP|PSK|SALT|PEPPER|PHRASE|HMAC|AUTHORIZATION|BEARER|JWT|CREDS?|DSN|WEBHOOK|PRIVATE)\b` +
		`|^BUNDLE .* (COM|ORG|NET|IO|DEV)$`) // Bundler names a login after its server

	// passwordName matches the credentials that people choose, which may be a number or a word.
	passwordName = text.MustCompile(`SECRET|PASS|PWD?\b|PSW|\b(PIN|OTP)\b`)

	// keyOfData matches keys that select data. But Azure has secrets such as COSMOS_PRIMARY_KEY, so it
	// applies only to short values.
	keyOfData = text.MustCompile(`\b((SORT|PRIMARY|FOREIGN|UNIQUE|PARTITION|SHARD|RANGE|ROW|INDEX|GROUP|JOIN|MERGE|LOOKUP|CACHE|LABEL|METRIC) ?KEYS?` +
		`|KEY (COL(UMN)?S?|FIELDS?|NAME|PREFIX|SIZE|LENGTH|TYPE))\b`)

	// loginName matches the names under which a:b is a user and a password.
	loginName = text.MustCompile(`\b(USER(NAME)?|LOGIN|ACCOUNT)\b`)
	// accessName matches the names under which a hash or a UUID may be a key.
	accessName = text.MustCompile(`\b(API|ACCESS|LICEN[SC]E|NETRC)\b`)
	// hashName matches the names under which 64 hexadecimal digits are a hash rather than a key.
	hashName = text.MustCompile(`\b(SHA|COMMIT|HASH|DIGEST|REV|REVISION|CHECKSUM)\b`)
)

var (
	wordOfName = text.MustCompile(`[A-Z]+[a-z]*|[a-z]+`)

	switchValue = text.MustCompile(`(?i)^(|[01]|true|false|yes|no|on|off|none|null)$`)
	smallNumber = text.MustCompile(`^-?[0-9.]{1,7}$`)
	plainWord   = text.MustCompile(`^[a-z]+$`)

	// setting matches a name and its value inside a value: a parameter, JSON, YAML, a header or an option.
	setting = text.MustCompile(`([A-Za-z][\w.-]*)["']?\s*[=:]\s*["']?([^\s"',;&=]+)|(?:^|\s)--?([A-Za-z][\w.-]*)\s+([^\s-]\S*)`)

	// login matches a password before an @, as in a URL or in the DSN of MySQL or Oracle.
	login = text.MustCompile(`://[^\s/:]*:([^\s@]+)@|://([^/\s]+)@|[\w.-]:([^\s/@]+)@|(?:^|[\s:=])[\w.-]+/([^\s@/]+)@(?:[A-Za-z(]|[\d.]+[:/])`)
	// notLogin matches the other uses of @.
	notLogin = text.MustCompile(`://git@|@(sha256:|v\d|(latest|main|master)\b)`)

	credentialInValue = text.MustCompile(`(?i)\b(Bearer|Basic|password)\s+\S|PRIVATE KEY|sig(nature)?=` +
		`|(^|\s)(-u|--[\w-]*user)[ =]?[^\s:]+:\S|(^|\s)-u ?\w+ .*-p\S` + // the options of curl and mysql
		`|://.*` + uuid + `|://[^\s@#]*[/=][0-9a-f]{40}\b`) // such a URL is usually its own key, as for a monitor or a webhook

	// knownKey matches the prefixes that services give their keys.
	knownKey = text.MustCompile(`\b(gh[opsur]_|github_pat_|glpat-|sk-|[sr]k_(live|test)_|xox[a-z]-|hf_|npm_|pypi-|AKIA|ASIA|AIza|eyJ)[\w-]{16,}`)

	// identifier matches what looks generated, but is public: a UUID, a commit's hash, a digest and a
	// path in Nix's store.
	identifier = text.MustCompile(`(?i:\b` + uuid + `\b)|\b[0-9a-f]{40}\b|\bsha256:[0-9a-f]{64}\b|/nix/store/[0-9a-z]{32}`)

	sha256Hex = text.MustCompile(`\b[0-9a-f]{64}\b`)

	hexadecimal  = text.MustCompile(`[0-9a-fA-F]{24,}`)
	alphanumeric = text.MustCompile(`[A-Za-z0-9]{16,}`)
	base64Word   = text.MustCompile(`[A-Za-z0-9+/_-]{22,}`)
	// withSymbols matches a whole value that may come from a generator of passwords.
	withSymbols = text.MustCompile(`^[^\s/]*[!#$%^&*][^\s/]*$`)
)

const uuid = `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`

// Credentials returns the sorted names of the variables that may contain a credential.
func (s *Shell) Credentials() (found []string) {
	var secrets, others []string
	for _, name := range slices.Sorted(maps.Keys(s.env)) {
		value, words := s.env[name], wordsOf(name)
		if !s.isCredential(name) {
			others = append(others, name)
			continue
		}

		found = append(found, name)
		secrets = append(secrets, passwordsIn(value)...)
		if !plainWord.MatchString(value) || passwordName.MatchString(words) {
			secrets = append(secrets, value)
		}
	}

	// A variable may have been built from a credential, as in FLAGS="-p $PASSWORD".
	secrets = slices.DeleteFunc(secrets, func(secret string) bool { return len(secret) < minSearchedLength })
	for _, name := range others {
		if !s.describesHost(name) && slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(s.env[name], secret) }) {
			found = append(found, name)
		}
	}

	slices.Sort(found)
	return found
}

func (s *Shell) isCredential(name string) bool {
	value, words := s.env[name], wordsOf(name)

	// The host's own variables are full of sessions, sockets and generated names.
	if s.describesHost(name) {
		isNamed := namesCredential(strings.ReplaceAll(words, "SESSION", ""), value) && !filepath.IsAbs(value)
		return isNamed || passwordsIn(value) != nil || knownKey.MatchString(value)
	}

	hasLogin := passwordsIn(value) != nil || loginName.MatchString(words) && strings.Contains(value, ":")
	return namesCredential(words, value) || hasLogin || credentialInValue.MatchString(value) || hasSecretSetting(value) || s.hasKey(words, value)
}

// wordsOf returns the words of a name in capitals, with spaces between them.
func wordsOf(name string) string {
	return strings.ToUpper(strings.Join(wordOfName.FindAllString(name, -1), " "))
}

// namesCredential reports whether a variable or a setting is a credential by its name.
func namesCredential(words, value string) bool {
	if len(value) < minKeyLength {
		words = keyOfData.ReplaceAllString(words, "")
	}

	isHarmless := switchValue.MatchString(value) || smallNumber.MatchString(value) && !passwordName.MatchString(words)
	return !isHarmless && credentialName.MatchString(words)
}

func hasSecretSetting(value string) bool {
	for {
		at := setting().FindStringSubmatchIndex(value)
		if at == nil {
			return false
		}

		if at[2] < 0 { // an option
			at = at[4:]
		}
		if namesCredential(wordsOf(value[at[2]:at[3]]), value[at[4]:at[5]]) {
			return true
		}
		value = value[at[4]:] // the value may be the name of another setting
	}
}

// passwordsIn returns the passwords of the logins in a value.
func passwordsIn(value string) (passwords []string) {
	for _, match := range login.FindAllStringSubmatch(notLogin.ReplaceAllString(value, " "), -1) {
		passwords = append(passwords, strings.Join(match[1:], "")) // only one of the groups has matched
	}
	return passwords
}

// hasKey reports whether a value contains something that looks like a generated key.
func (s *Shell) hasKey(words, value string) bool {
	if knownKey.MatchString(value) {
		return true
	}

	// A temporary project has a random name too.
	for _, dir := range slices.Concat(s.project, s.own) {
		value = strings.ReplaceAll(value, dir, " ")
	}
	if accessName.MatchString(words) && identifier.MatchString(value) {
		return true
	}
	value = identifier.ReplaceAllString(value, " ")
	if hashName.MatchString(words) {
		value = sha256Hex.ReplaceAllString(value, " ")
	}

	if withSymbols.MatchString(value) {
		value = strings.Join(strings.FieldsFunc(value, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }), "")
		if len(value) >= minPasswordLetters && isRandom(value) {
			return true
		}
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
