import ConfigFiles
import HTTPAPI

/// What the generated documentation takes from adapters and routes.
package enum DocumentSources {
    /// The API as an OpenAPI 3.1 document.
    package static var openAPI: String { String(decoding: OpenAPIDocument.bytes, as: UTF8.self) }

    /// Every key of the configuration file, with what a value of it is.
    package static var configurationKeys: [(name: String, meaning: String)] { ConfigurationKey.all.map { ($0.name, $0.summary) } }

    /// The reference page of the keys, and the example file.
    package static var configurationPage: String { ConfigurationReference.page }
    package static var configurationExample: String { ConfigurationReference.example }
}
