/** {@code skep net}: network checks and encryption keys. */
@NullMarked
package io.skep.cli.net;

import org.jspecify.annotations.NullMarked;
