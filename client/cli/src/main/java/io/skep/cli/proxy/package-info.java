/** {@code skep proxy}: the HTTPS proxy and its certificates. */
@NullMarked
package io.skep.cli.proxy;

import org.jspecify.annotations.NullMarked;
