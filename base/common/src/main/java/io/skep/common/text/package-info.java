/**
 * Text that users type or read: decoding, sizes, durations, spelling suggestions, and escaping for terminals and
 * shells.
 *
 * <p>Start with {@link ControlCharacters} and {@link ShellWords}.
 */
@NullMarked
package io.skep.common.text;

import org.jspecify.annotations.NullMarked;
