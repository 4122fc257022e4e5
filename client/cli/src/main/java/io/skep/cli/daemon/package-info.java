/** {@code skep daemon}: the configuration of skepd on this host. */
@NullMarked
package io.skep.cli.daemon;

import org.jspecify.annotations.NullMarked;
