/** The client for the daemon's API. */
@NullMarked
package io.skep.cli.engine;

import org.jspecify.annotations.NullMarked;
