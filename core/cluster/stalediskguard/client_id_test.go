package stalediskguard

import "testing"

func TestCheckClientRefusesOtherFoundings(t *testing.T) {
	k := &Keeper{handler: &helloHandler{file: &file{}}}
	k.handler.file.now.Store(&state{origin: origin{"a/b", "f-1"}})
	for client, served := range map[string]bool{
		"quorate":                       true,
		origin{"a/b", "f-1"}.clientID(): true,
		origin{"a/b", ""}.clientID():    true,
		origin{"a/b", "f-2"}.clientID(): false,
		origin{"", "f-1"}.clientID():    false,
	} {
		if err := k.CheckClient(client); (err == nil) != served {
			t.Errorf("client id %q: got %v", client, err)
		}
	}
}
