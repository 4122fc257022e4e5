/** Packages, {@code skep cluster}, adoption, upgrades and stored formats. */
@NullMarked
package io.skep.e2e.install;

import org.jspecify.annotations.NullMarked;
