/** {@code skep job}: jobs and their runs. */
@NullMarked
package io.skep.cli.job;

import org.jspecify.annotations.NullMarked;
