/** The host checks of {@code skep doctor}. */
@NullMarked
package io.skep.cli.doctor;

import org.jspecify.annotations.NullMarked;
