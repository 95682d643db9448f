package blob

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

// Path is the beginning of the URL path of a blob. The hash follows.
const Path = "/scagent/v1/blob/"

// Endings of the URL path of a blob.
const (
	marksPath   = "/marks"   // its marks
	checkedPath = "/checked" // its data, for a peer that compares it with marks (passOn)
)

// sumHeader is the response header with the checksum of the whole blob, in hexadecimal.
const sumHeader = "Scagent-Crc32c"

// ServeHTTP answers GET and HEAD requests for a blob or for ranges of it. The URL path is Path
// followed by the blob's hash, or by the name of a staged blob. A suffix after that selects another
// response: marksPath, checkedPath, or one that ServeChunks handles. The response may be compressed
// (package squeeze).
//
// A response with the blob itself or its marks has a header with the blob's checksum. The exception
// is a GET of a large staged blob: its checksum is computed while the blob is sent, and a later
// HEAD returns it.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	squeeze.Serve(w, r, func(w http.ResponseWriter) { s.serve(w, r) })
}

func (s *Store) serve(w http.ResponseWriter, r *http.Request) {
	if dir, ending := path.Split(r.URL.Path); chunkMethods["/"+ending] != "" && tasks.IsHash(path.Base(dir)) {
		s.serveChunks(w, r, path.Base(dir), "/"+ending)
		return
	}

	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "want GET or HEAD", http.StatusMethodNotAllowed)
		return
	}

	hash, ok := strings.CutPrefix(path.Clean(r.URL.Path), Path)
	hash, onlyMarks := strings.CutSuffix(hash, marksPath)
	hash, checked := strings.CutSuffix(hash, checkedPath)
	if !ok || !tasks.IsHash(hash) {
		http.Error(w, "want "+Path+" and 64 lower-case hexadecimal digits", http.StatusNotFound)
		return
	}

	w.Header().Set("Content-Type", "application/octet-stream")
	if filetree.IsTreeName(hash) {
		s.serveTree(w, r, hash, onlyMarks)
		return
	}
	if checked {
		s.passOn(w, r, hash)
		return
	}

	f, e, err := s.get(hash, trustOfSender)
	if errors.Is(err, ErrNotFound) {
		http.Error(w, "no such blob", http.StatusNotFound)
		return
	}
	if err != nil {
		http.Error(w, "the blob cannot be read", http.StatusInternalServerError)
		return
	}
	defer f.Close()

	if e.leftovers != nil { // it has no marks
		http.ServeContent(w, r, "", time.Time{}, f)
		return
	}

	marks, err := s.announceSum(w, e, r.Method == http.MethodGet && !onlyMarks)
	if err != nil {
		http.Error(w, "the blob cannot be read", http.StatusInternalServerError)
		return
	}

	var body io.ReadSeeker = f
	if onlyMarks {
		body = bytes.NewReader(marks)
	}

	s.mu.Lock()
	vouches := e.vouchesLocked() && r.Header.Get(vouchHeader) != ""
	s.mu.Unlock()
	if vouches {
		w.Header().Set(vouchHeader, "1")
	}
	w.Header().Set("ETag", `"`+hash+`"`)
	http.ServeContent(w, r, "", time.Time{}, body)
}

// announceSum puts the checksum of a blob into a response, and returns its marks. If the response
// sends the data of a large staged blob, it only starts to compute them, and returns nil.
func (s *Store) announceSum(w http.ResponseWriter, e *entry, sendsData bool) (marks []byte, err error) {
	s.mu.Lock()
	compute := e.marks
	isLater := sendsData && e.staged && e.size >= BulkBytes
	if isLater && !s.closed() {
		s.wg.Go(func() { compute() })
	}
	s.mu.Unlock()

	if isLater {
		return nil, nil
	}
	if marks, err = compute(); err != nil {
		return nil, err
	}

	e.hasSentSum.Store(true)
	w.Header().Set(sumHeader, hex.EncodeToString(wholeSum(marks)))
	return marks, nil
}
