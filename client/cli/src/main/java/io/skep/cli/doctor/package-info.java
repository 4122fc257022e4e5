/**
 * The host checks of {@code skep doctor}.
 *
 * <p>It also writes the bundle for bug reports. Start with {@link Doctor} and {@link SupportBundle}.
 */
@NullMarked
package io.skep.cli.doctor;

import org.jspecify.annotations.NullMarked;
