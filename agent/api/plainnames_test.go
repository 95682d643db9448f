package api

import (
	"encoding/json"
	"testing"
)

func FuzzPlainNamesPassTheWalker(f *testing.F) {
	const plain = `{"a":"}\":\\","b":[{"a":1},{"a":{}}],"f":[{"A":{"B":1}}]}`
	free := []string{"f"}
	if !hasPlainNames([]byte(plain), free) {
		f.Errorf("hasPlainNames(%s) = false, want true", plain)
	}

	for _, body := range []string{plain, `{"a":{"b":1},"a":2}`, `{"a":1,"\u0061":2}`, `[{"A":1}]`, `{"":1}`, `":"`, `{"f":{"a":1,"\u0061":2}}`, `{"f":{},"g":{"A":1}}`} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if !json.Valid(body) || !hasPlainNames(body, free) {
			return
		}
		if err := (walker{free: free}).walk(body); err != nil {
			t.Errorf("hasPlainNames(%s) = true, but: %v", body, err)
		}
	})
}
