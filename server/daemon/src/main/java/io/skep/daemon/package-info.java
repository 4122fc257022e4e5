/** The {@code skepd} daemon: assembles a node from its configuration, starts it, serves the API and shuts it down. */
@NullMarked
package io.skep.daemon;

import org.jspecify.annotations.NullMarked;
