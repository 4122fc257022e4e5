/** {@code skep dashboard}: the web dashboard. */
@NullMarked
package io.skep.cli.dashboard;

import org.jspecify.annotations.NullMarked;
