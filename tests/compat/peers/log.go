package peers

import (
	"bytes"
	"encoding/json"
	"strings"
)

// Entries returns the lines of the server's log with this message, by their fields.
func (s *Server) Entries(message string) []map[string]any {
	return s.entriesWith("msg", message)
}

// EntriesOf is Entries for a level.
func (s *Server) EntriesOf(level string) []map[string]any { return s.entriesWith("level", level) }

func (s *Server) entriesWith(field, value string) []map[string]any {
	s.logs.mu.Lock()
	defer s.logs.mu.Unlock()
	var entries []map[string]any
	for line := range strings.Lines(s.logs.buf.String()) {
		var fields map[string]any
		if json.Unmarshal([]byte(line), &fields) == nil && fields[field] == value {
			entries = append(entries, fields)
		}
	}
	return entries
}

// WholeLog returns everything that the server has logged, in all of its starts.
func (s *Server) WholeLog() []byte {
	s.logs.mu.Lock()
	defer s.logs.mu.Unlock()
	return bytes.Clone(s.logs.buf.Bytes())
}
