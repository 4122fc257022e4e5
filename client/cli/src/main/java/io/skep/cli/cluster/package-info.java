/** {@code skep cluster}: installation and upgrades over ssh. */
@NullMarked
package io.skep.cli.cluster;

import org.jspecify.annotations.NullMarked;
