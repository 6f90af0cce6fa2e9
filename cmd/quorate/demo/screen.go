package demo

import (
	"context"
	"errors"
	"strings"
	"time"

	"charm.land/bubbles/v2/textinput"
	tea "charm.land/bubbletea/v2"
	"charm.land/lipgloss/v2"
)

const (
	refresh = 500 * time.Millisecond
	shown   = 4 // number of events on screen
)

// showScreen redraws the view in place and takes commands below it.
func showScreen(ctx context.Context, cfg Config, c *cluster) error {
	input := textinput.New()
	input.Prompt, input.Placeholder = "> ", "kill 2"
	input.Focus()
	s := screen{ctx: ctx, cluster: c, input: input, width: 80}
	_, err := tea.NewProgram(s, tea.WithContext(ctx), tea.WithInput(cfg.In), tea.WithOutput(cfg.Out), tea.WithoutSignalHandler()).Run()
	if ctx.Err() != nil { // a requested exit, which the program reports as an error
		err = nil
	}
	return err
}

// screen is the model of the terminal program. Only Update changes it.
type screen struct {
	ctx     context.Context //nolint:containedctx // bubbletea's commands do not take a context
	cluster *cluster
	input   textinput.Model
	state   state
	events  []string
	busy    string // the command that is being carried out
	width   int
}

type outcome struct {
	message string
	err     error
}

func (s screen) Init() tea.Cmd { return tea.Batch(textinput.Blink, s.look) }

func (s screen) look() tea.Msg { return s.cluster.look(s.ctx) }

// Update handles one event.
func (s screen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case state:
		s.state = msg
		return s, tea.Tick(refresh, func(time.Time) tea.Msg { return s.look() })
	case outcome:
		return s.showOutcome(msg)
	case tea.WindowSizeMsg:
		s.width = msg.Width
		return s, nil
	case tea.KeyPressMsg:
		switch msg.String() {
		case "ctrl+c", "ctrl+d":
			return s, tea.Quit
		case "enter":
			return s.enter()
		}
	}
	var cmd tea.Cmd
	s.input, cmd = s.input.Update(msg)
	return s, cmd
}

// enter starts the typed command. Only one runs at a time.
func (s screen) enter() (tea.Model, tea.Cmd) {
	line := strings.TrimSpace(s.input.Value())
	switch {
	case line == "quit":
		return s, tea.Quit
	case line == "" || s.busy != "":
		return s, nil
	}
	s.input.Reset()
	s.busy = line
	return s, func() tea.Msg {
		message, err := s.cluster.do(s.ctx, line)
		return outcome{message, err}
	}
}

func (s screen) showOutcome(o outcome) (tea.Model, tea.Cmd) {
	s.busy = ""
	if errors.Is(o.err, errQuit) {
		return s, tea.Quit
	}
	if o.err != nil {
		o.message = o.err.Error()
	}
	s.events = append(s.events, time.Now().Format(time.TimeOnly)+"  "+o.message)
	s.events = s.events[max(0, len(s.events)-shown):]
	return s, nil
}

// View draws the state, the last events and the prompt.
func (s screen) View() tea.View {
	var b strings.Builder
	b.WriteString(render(s.state))
	b.WriteString("\n")
	wrap := lipgloss.NewStyle().Width(s.width)
	for _, e := range s.events {
		b.WriteString(wrap.Render(e) + "\n")
	}
	if s.busy != "" {
		b.WriteString(faint.Render(s.busy+" …") + "\n")
	}
	b.WriteString("\n" + s.input.View() + "\n" + faint.Render(Help))
	return tea.NewView(b.String())
}
