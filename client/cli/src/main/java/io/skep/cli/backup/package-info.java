/** {@code skep backup} and {@code skep recover}. */
@NullMarked
package io.skep.cli.backup;

import org.jspecify.annotations.NullMarked;
