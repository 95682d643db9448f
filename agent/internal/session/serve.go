package session

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxRequestBytes is enough for the largest session request that the local API accepts, even if
// every byte of it is escaped.
const maxRequestBytes = 8 << 20

// ServeNode serves a session that another node has requested, until it ends. The router has already
// checked that the node may submit jobs. If ServeNode returns an error, it has written nothing.
func (s *Service) ServeNode(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	if err != nil {
		return err
	}

	var req request
	if err := api.Unmarshal(body, &req); err != nil {
		return err
	}
	if err := check(r, req.SessionRequest); err != nil {
		return err
	}

	sender, present := s.Conns.Sender(r)
	if !present { // it may have just joined; rely on TCP keep-alive to notice its loss
		return s.serve(s.Conns.Context, w, &req, cmp.Or(s.Conns.Proven(r), r.RemoteAddr))
	}

	ctx, stop := s.whileExpected(s.Conns.Context, sender.ID)
	defer stop()
	return s.serve(ctx, w, &req, cmp.Or(sender.Name, sender.ID))
}

// serve is the worker's end of a session that comes from a node.
func (s *Service) serve(ctx context.Context, w http.ResponseWriter, req *request, node string) error {
	if s.Worker == nil {
		return ended(req.Task)
	}

	visitor := host.Visitor{Task: req.idOnWorker(), Owner: phrase.Line(req.Caller), Node: node}
	if err := s.admit(visitor, req); err != nil {
		return refusal(api.CodeNotAllowed, "%s: %v", s.Name, err)
	}

	if req.Exec != nil {
		return s.serveExec(ctx, w, req)
	}
	return s.serveForward(ctx, w, req)
}

func (s *Service) admit(visitor host.Visitor, req *request) error {
	if req.Exec != nil {
		return s.Entrance.AdmitExec(visitor, req.Exec.Words())
	}
	return s.Entrance.AdmitForward(visitor, req.Forward.Port)
}

// finish sends the last message, and waits until the client hangs up. If the worker closed first, a late frame of the
// client could reset the connection, and with it the end of the output.
func finish(conn *duplex.Conn, end api.SessionEnd) {
	if err := json.NewEncoder(conn.Control).Encode(end); err == nil {
		<-conn.Done()
	}
}
