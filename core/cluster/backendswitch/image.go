package backendswitch

import "github.com/quorate/quorate/core/cluster/metadata"

// Image returns the image that OnImage got last, and a channel that is closed at the next.
func (l *Log) Image() (*metadata.Image, <-chan struct{}) { return l.image.Get() }
