@NullMarked
package io.skep.gossip;

import org.jspecify.annotations.NullMarked;
