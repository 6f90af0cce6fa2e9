package controller

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// Before version 3, AlterPartition carries no broker epochs. Such a request may shrink
// the ISR, but cannot prove that a new member is the process that caught up.
func TestISRWithoutBrokerEpochsOnlyShrinks(t *testing.T) {
	img := image(t, append(brokerRecords(4), topicRecords("orders", orders, on(2, []int32{2, 3, 4}, 1, 2, 3, 4))...)...)
	for _, tt := range []struct {
		isr, wantISR []int32
		want         protocol.ErrorCode
	}{
		{[]int32{2, 3}, []int32{2, 3}, protocol.None},
		{[]int32{1, 2}, []int32{2, 3, 4}, protocol.IneligibleReplica},
	} {
		got := testRound(img).isrs.alterOne(2, orders, kmsg.AlterPartitionRequestTopicPartition{NewISR: tt.isr})
		if code := protocol.ErrorCode(got.ErrorCode); code != tt.want || !slices.Equal(got.ISR, tt.wantISR) {
			t.Errorf("ISR %v: got %v, %v; want %v, %v", tt.isr, code, got.ISR, tt.want, tt.wantISR)
		}
	}
}
