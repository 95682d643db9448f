package membership

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/klauspost/compress/flate"

	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/poolerr"
)

// MaxDocumentBytes is the maximum size of a node's document as JSON.
const MaxDocumentBytes = 256 << 10

// documentPath is the URL path of a node's document without the digest at its end.
const documentPath = "/scagent/v1/document/"

// ErrDocumentTooLarge is returned for documents above MaxDocumentBytes.
var ErrDocumentTooLarge = poolerr.ErrDocumentTooLarge

// Document describes a node beyond its metadata. The metadata contains its digest, and the document
// itself if it is small. Other members fetch larger documents from their owner.
type Document struct {
	Data         json.RawMessage  `json:"data,omitempty"`  // set by the user; any JSON value
	Facts        json.RawMessage  `json:"facts,omitempty"` // collected by the agent
	Kinds        []string         `json:"kinds,omitempty"` // kinds of tasks that the node runs
	Functions    []string         `json:"functions,omitempty"`
	Interpreters []string         `json:"interpreters,omitempty"`
	Ships        string           `json:"ships,omitempty"`     // system and processor of the programs that the node runs for others
	Resources    map[string]int64 `json:"resources,omitempty"` // amounts that tasks can reserve

	// These fields are as in tasks.Worker.
	Setups     bool   `json:"setups,omitempty"`
	Images     string `json:"images,omitempty"`
	NoImages   string `json:"no_images,omitempty"`
	OnlyImages bool   `json:"only_images,omitempty"`

	Checkpoints bool     `json:"checkpoints,omitempty"`
	Pythons     []string `json:"pythons,omitempty"`

	Release uint8 `json:"release,omitempty"` // the number of its release of scagent; 0 before release 6
}

// digest identifies an encoded document: the first half of its SHA-256.
type digest [16]byte

func digestOf(encoded []byte) digest {
	sum := sha256.Sum256(encoded)
	return digest(sum[:len(digest{})])
}

func (d digest) String() string { return hex.EncodeToString(d[:]) }

// maxDataDepth stays below the 10,000 levels that encoding/json reads, because member lists and events wrap the data
// in further levels.
const maxDataDepth = 9900

// depthOf returns how deeply the arrays and objects in valid JSON are nested.
func depthOf(data []byte) (deepest int) {
	depth, inString := 0, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '[' || c == '{':
			depth++
			deepest = max(deepest, depth)
		case c == ']' || c == '}':
			depth--
		}
	}
	return deepest
}

// encode returns d as compact JSON, or ErrDocumentTooLarge.
func (d Document) encode() ([]byte, error) {
	if depth := depthOf(d.Data); depth > maxDataDepth {
		return nil, fmt.Errorf("%w: the data is nested %d levels deep, and the limit is %d; hint: flatten it", ErrDocumentTooLarge, depth, maxDataDepth)
	}

	b, err := packet.JSON(d)
	if err != nil {
		return nil, fmt.Errorf("encode document: data and facts must be JSON: %w", err)
	}

	if len(b) > MaxDocumentBytes {
		return nil, fmt.Errorf("%w: %d bytes as JSON, and the limit is %d; hint: shorten this host's data",
			ErrDocumentTooLarge, len(b), MaxDocumentBytes)
	}
	return b, nil
}

// decodeDocument is the reverse of encode.
func decodeDocument(encoded []byte) (*Document, error) {
	d := &Document{}
	if err := json.Unmarshal(encoded, d); err != nil {
		return nil, fmt.Errorf("decode document: %w", err)
	}
	return d, nil
}

// deflate compresses a document for metadata. It uses the stateless encoder, because the normal one
// first clears a megabyte of memory, which would take longer than the rest of New.
func deflate(b []byte) []byte {
	var out bytes.Buffer
	flate.StatelessDeflate(&out, b, true, []byte(dictionary)) // writes to a bytes.Buffer do not fail
	return out.Bytes()
}

// inflater returns the reverse of deflate.
func inflater(b []byte) io.Reader { return flate.NewReaderDict(bytes.NewReader(b), []byte(dictionary)) }

// readDocument reads the encoded document with a digest. It stops after MaxDocumentBytes, because the
// input may be a decompression bomb.
func readDocument(r io.Reader, key digest) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, MaxDocumentBytes+1))
	switch {
	case err != nil:
		return nil, err
	case len(b) > MaxDocumentBytes:
		return nil, fmt.Errorf("%w: more than %d bytes", ErrDocumentTooLarge, MaxDocumentBytes)
	case digestOf(b) != key:
		return nil, errors.New("the document does not match its digest")
	}
	return b, nil
}

// DocumentHandler serves this node's document at /scagent/v1/document/{digest}. The caller mounts it
// on the node's port. The handler works from New on.
func (p *Pool) DocumentHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			http.Error(w, "only GET", http.StatusMethodNotAllowed)
			return
		}

		encoded := p.local.about.Load().json
		if r.URL.Path != documentPath+digestOf(encoded).String() {
			http.Error(w, "no such document here; it may have changed", http.StatusNotFound)
			return
		}

		h := w.Header()
		h.Set("Content-Type", "application/json")
		h.Set("Content-Length", strconv.Itoa(len(encoded)))
		h.Set("X-Content-Type-Options", "nosniff")
		w.Write(encoded) // the client detects an incomplete response by its length
	})
}
