package server

import (
	"net/http"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// maxDoctorAddrs limits the addresses of one request.
const maxDoctorAddrs = 16

// doctor answers with a Diagnosis.
func (h *handler) doctor(w http.ResponseWriter, r *http.Request) error {
	addrs := strings.FieldsFunc(r.Header.Get(api.AddrsHeader), func(r rune) bool { return r == ',' || r == ' ' })
	if len(addrs) > maxDoctorAddrs {
		return api.BadRequest("too many addresses (%d, the limit is %d)", len(addrs), maxDoctorAddrs)
	}
	out, err := h.b.Diagnose(r.Context(), addrs)
	if err != nil {
		return api.BadRequest("%v", err)
	}
	return answer(w, out, nil)
}
