package home

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// tokenName is the file in the state directory that stores the token for the API over TCP. It is
// kept across restarts, so that scripts that read it continue to work.
const tokenName = "api-token"

// tokenBytes is the number of random bytes in a token. The file has them as hexadecimal digits.
const tokenBytes = 32

// Token returns the token of the API over TCP and the path of its file, which it creates if
// necessary. Only the agent's user can read the file.
func (h *Home) Token() (token, path string, err error) {
	path = h.Path(tokenName)
	token, err = ReadToken(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return token, path, err
	}

	b := make([]byte, tokenBytes)
	rand.Read(b) // never fails
	token = hex.EncodeToString(b)
	if err := WriteFile(path, []byte(token+"\n"), 0o600); err != nil {
		return "", "", fmt.Errorf("create the API token: %w", err)
	}
	return token, path, nil
}

// ReadToken reads a token from a file. The file must be readable by its owner alone.
func ReadToken(path string) (string, error) {
	b, fi, err := ReadFile(path, 1<<10)
	if err != nil {
		return "", err
	}
	if _, _, owned := FileOwner(fi); owned && fi.Mode().Perm()&0o077 != 0 {
		return "", fmt.Errorf("other users can access the token in %s (mode %04o); hint: remove the file and restart the agent to get a new token; hint: or, if nobody has read it, run: chmod 600 %s",
			path, fi.Mode().Perm(), tasks.QuoteWord(path))
	}

	token := strings.TrimSpace(string(b))
	if len(token) != hex.EncodedLen(tokenBytes) || strings.Trim(token, "0123456789abcdef") != "" {
		return "", fmt.Errorf("invalid token in %s: expected 64 hexadecimal digits; hint: remove the file and restart the agent to get a new token", path)
	}
	return token, nil
}
