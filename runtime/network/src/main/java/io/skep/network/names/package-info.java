/** The name server of containers. */
@NullMarked
package io.skep.network.names;

import org.jspecify.annotations.NullMarked;
