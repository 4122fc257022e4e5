/** The endpoints of the HTTPS proxy and its certificates. */
@NullMarked
package io.skep.api.proxy;

import org.jspecify.annotations.NullMarked;
