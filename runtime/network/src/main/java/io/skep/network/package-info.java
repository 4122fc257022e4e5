/** The networks of this host as a user sees them. */
@NullMarked
package io.skep.network;

import org.jspecify.annotations.NullMarked;
