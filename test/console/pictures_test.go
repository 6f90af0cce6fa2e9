//go:build integration

package console

import (
	"context"
	"flag"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

var picturesAfter = flag.Duration("pictures-after", 0, "run TestPictures, which takes the documentation's pictures after this `time` under load")

//test:long
func TestPictures(t *testing.T) {
	if *picturesAfter == 0 {
		t.Skip("make console-pictures runs it")
	}
	c := shared(t)
	c.CreateTopic(t, "page-views", 12, "retention.bytes", "8388608", "segment.bytes", "4194304")
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	for range 2 {
		consumer := c.Client(t, kgo.ConsumeTopics("page-views"))
		load.Go(func() {
			for ctx.Err() == nil {
				consumer.PollFetches(ctx)
			}
		})
	}
	producer := c.Client(t, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(100*time.Millisecond))
	load.Go(func() { produceInWaves(ctx, producer, "page-views", 12) })

	<-time.After(*picturesAfter)
	b := visit(t, admin, "")
	b.Reload("The cluster is healthy")
	b.awaitElement(".plot canvas")
	b.Screenshot("console")
	stop()

	b = newBrowser(t, "http://"+startWithConsensusTopics(t).Node(1).Admin+"/")
	b.Go("consensus")
	b.Reload("6 in 2 topics")
	eval[chromedp.Void](b, `() => { // keep the top of the page
  const cards = document.querySelector("#mechanisms");
  for (let e = cards; !e.matches("main"); e = e.parentElement) while (e.nextElementSibling) e.nextElementSibling.remove();
}`)
	b.Screenshot("console-consensus")
}

// produceInWaves writes a few thousand records a second, at a rate that drifts like that of a web site.
func produceInWaves(ctx context.Context, producer *kgo.Client, topic string, partitions int32) {
	value, began := []byte(strings.Repeat("x", 400)), time.Now()
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		seconds := time.Since(began).Seconds()
		for range int(320 + 70*math.Sin(seconds/23) + 45*math.Sin(seconds/7) + 60*rand.Float64()) {
			producer.TryProduce(ctx, &kgo.Record{Topic: topic, Partition: rand.Int32N(partitions), Value: value}, nil)
		}
	}
}
