/** The gossip protocol of overlay networks (memberlist and NetworkDB), compatible with Docker Engine. */
@NullMarked
package io.skep.gossip;

import org.jspecify.annotations.NullMarked;
