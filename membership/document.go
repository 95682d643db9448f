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

// MaxDocumentBytes is the maximum size of a member's [Document] as JSON, including the user's data.
const MaxDocumentBytes = 256 << 10

// documentPath is the URL path of a node's document without the digest at its end.
const documentPath = "/scagent/v1/document/"

// ErrDocumentTooLarge is the error for setting a member's data, for example with Agent.SetData, if
// the data would make its [Document] larger than [MaxDocumentBytes] or is nested too deeply. Test
// for it with errors.Is.
var ErrDocumentTooLarge = poolerr.ErrDocumentTooLarge

// Document contains the user's data about a member, facts about its host, and the kinds of work
// that it can run. The member's agent fills in every field except Data.
//
// A small document arrives with the member, by gossip. A larger one is fetched from the member
// afterwards, and Member.DocumentKnown is false until then.
type Document struct {
	// Data is any JSON value that the user has attached to the host, with the -data flag,
	// agent.Config.Data or Agent.SetData.
	Data json.RawMessage `json:"data,omitempty"`
	// Facts is a JSON object that describes the host, with fields such as "os", "arch" and "cpus".
	Facts json.RawMessage `json:"facts,omitempty"`
	// Kinds lists the kinds of tasks that the member runs, such as "command" and "function".
	Kinds []string `json:"kinds,omitempty"`
	// Functions lists the names of the member's registered Go functions.
	Functions []string `json:"functions,omitempty"`
	// Interpreters lists the script interpreters in the member's PATH, such as "bash".
	Interpreters []string `json:"interpreters,omitempty"`
	// Ships is the operating system and architecture for which the member runs uploaded Go binaries
	// (see tasks.Task.Ship). It is empty if the member runs none.
	Ships string `json:"ships,omitempty"`
	// Resources gives the amount of each resource that tasks can reserve on the member.
	Resources map[string]int64 `json:"resources,omitempty"`

	// Setups is true if the member runs tasks that have a setup command.
	Setups bool `json:"setups,omitempty"`
	// Images is the platform of the container images that the member runs, or empty if it runs
	// none.
	Images string `json:"images,omitempty"`
	// NoImages says in a few words why Images is empty.
	NoImages string `json:"no_images,omitempty"`
	// OnlyImages is true if the member's policy lets no program run outside a container image.
	OnlyImages bool `json:"only_images,omitempty"`

	// Checkpoints is true if the member runs tasks that save checkpoints.
	Checkpoints bool `json:"checkpoints,omitempty"`
	// Pythons lists the versions of Python in the member's PATH, such as "3.12". It is empty if
	// they aren't known.
	Pythons []string `json:"pythons,omitempty"`

	// Program is for scagent's own use. It is a digest of agent.Config.Program, by which replicas
	// recognize each other.
	Program string `json:"program,omitempty"`
	// Release is for scagent's own use. It is the number of the scagent release that the member
	// runs.
	Release uint8 `json:"release,omitempty"`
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

// encode returns d as compact JSON. The error wraps ErrDocumentTooLarge if d is too large or too deeply nested.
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

// decodeDocument decodes a document from JSON.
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

// inflater returns a reader that decompresses a document that deflate has compressed.
func inflater(b []byte) io.Reader { return flate.NewReaderDict(bytes.NewReader(b), []byte(dictionary)) }

// readDocument reads an encoded document, and checks that its digest is key. It stops after
// MaxDocumentBytes, because the input may be a decompression bomb.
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

// DocumentHandler is for scagent's own use. It returns the handler from which other members fetch
// this node's document, at /scagent/v1/document/{digest}. The caller must mount it on the node's
// port. The handler works even before Start.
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
