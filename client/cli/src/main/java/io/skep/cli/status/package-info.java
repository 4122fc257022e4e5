/** {@code skep status}, {@code top} and {@code why}: the cluster's health and resource usage. */
@NullMarked
package io.skep.cli.status;

import org.jspecify.annotations.NullMarked;
