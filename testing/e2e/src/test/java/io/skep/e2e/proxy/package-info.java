/** Tests of the HTTPS proxy, its certificates and the dashboard behind it. */
@NullMarked
package io.skep.e2e.proxy;

import org.jspecify.annotations.NullMarked;
