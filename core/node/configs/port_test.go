package configs

import "testing"

func TestPort(t *testing.T) {
	tests := []struct {
		name                   string
		port                   uint16
		env                    []string
		bind, advertise, admin string
	}{
		{"a fixed port", 19092, nil, "127.0.0.1:19092", "127.0.0.1:19092", "127.0.0.1:9644"},
		{"free ports", 0, nil, anyPort, anyPort, anyPort},
		{"another host", 0, []string{"QUORATE_LISTENERS__0__BIND=127.0.0.2:9092"}, "127.0.0.2:0", "127.0.0.2:0", anyPort},
		{"a chosen admin port", 0, []string{"QUORATE_ADMIN__BIND=127.0.0.1:1"}, anyPort, anyPort, "127.0.0.1:1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cfg, err := Load(Source{Dev: true, Port: &tt.port, Env: tt.env})
			if err != nil {
				t.Fatal(err)
			}
			got := [...]string{cfg.Listeners[0].Bind, cfg.Listeners[0].Advertise, cfg.Admin.Bind}
			if want := [...]string{tt.bind, tt.advertise, tt.admin}; got != want {
				t.Errorf("got bind, advertise and admin %q, want %q", got, want)
			}
		})
	}
}
