package lab

// Readdress gives stopped nodes new addresses for all their listeners, and writes every node's config file from scratch.
// The cluster must have no proxies.
func (c *Cluster) Readdress(nodes ...*Node) error {
	for _, n := range nodes {
		numbers, err := c.reserve(3)
		if err != nil {
			return err
		}
		peer, err := n.newEndpoint(peerOffsets...)
		if err != nil {
			return err
		}
		n.Client, n.Broker, n.Admin, n.Raft = c.address(n.ID, numbers[0]), c.address(n.ID, numbers[1]), c.address(n.ID, numbers[2]), peer.listen
		for name, e := range n.endpoints {
			if e != (endpoint{}) {
				delete(n.endpoints, name) // writeConfig reserves another
			}
		}
	}
	for _, n := range c.Nodes() {
		if err := n.writeConfig(); err != nil {
			return err
		}
	}
	return nil
}
