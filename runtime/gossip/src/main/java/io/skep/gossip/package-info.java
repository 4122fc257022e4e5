/**
 * The gossip protocol of overlay networks (memberlist and NetworkDB), compatible with Docker Engine.
 *
 * <p>Start with {@link GossipNode}, {@link GossipCore}, {@link Memberlist} and {@link NetworkDb}.
 */
@NullMarked
package io.skep.gossip;

import org.jspecify.annotations.NullMarked;
