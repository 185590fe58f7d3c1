package machines

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"regexp"
)

// Reply is a line that the operator types once the output matches the pattern Prompt.
type Reply struct{ Prompt, Line string }

// PasteAtTerminal runs a block in a new shell with a terminal, and types the replies in order. It returns
// the output, and whether the block succeeded and showed every prompt. Further prompts read the end of input.
func (m *Machines) PasteAtTerminal(machine int, block string, replies ...Reply) (string, bool) {
	m.t.Helper()
	file, err := os.CreateTemp(m.dir, "block-")
	if err != nil {
		m.t.Fatal(err)
	}
	file.WriteString(m.Here(block))
	file.Close()
	cmd := m.bash(machine, "-c", fmt.Sprintf("script --quiet --return --command 'bash %s' /dev/null 2>&1", file.Name()))
	keyboard, err := cmd.StdinPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	screen, err := cmd.StdoutPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	out, unanswered := converse(screen, keyboard, replies)
	return out, cmd.Wait() == nil && unanswered == 0
}

// converse reads the screen to its end, and returns its text and the number of replies that were not needed.
func converse(screen io.Reader, keyboard io.WriteCloser, replies []Reply) (string, int) {
	var out []byte
	answered := 0 // The length of the output at the last reply.
	for reader := bufio.NewReader(screen); ; {
		if len(replies) == 0 {
			keyboard.Close()
		}
		char, err := reader.ReadByte()
		if err != nil {
			return string(out), len(replies)
		}
		if char != '\r' {
			out = append(out, char)
		}
		if len(replies) > 0 && reader.Buffered() == 0 && regexp.MustCompile(replies[0].Prompt).Match(out[answered:]) {
			fmt.Fprintln(keyboard, replies[0].Line)
			replies, answered = replies[1:], len(out)
		}
	}
}
